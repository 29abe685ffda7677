"""The first hour with Django. It writes migrations into its folder, so run a copy."""
# mypy: ignore-errors

import contextlib
import datetime as dt
import io
import os
import subprocess
import sys
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import django
from django.core.management import call_command
from django.db import DatabaseError, DataError, IntegrityError, connection, transaction
from django.db.models import Avg, Case, Count, Exists, F, Max, OuterRef, Q, Subquery, Sum, Value, When, Window
from django.db.models import functions as fn
from django.test import Client, SimpleTestCase

os.environ["DJANGO_SETTINGS_MODULE"] = "settings"
django.setup()

from django.contrib.auth.models import User  # noqa: E402
from shop.models import Customer, Order, Tag  # noqa: E402

SEEN = dt.datetime(2026, 1, 2, 3, 4, 5, 678901, tzinfo=dt.timezone.utc)
VALUES = dict(email="Ann@example.test", balance=Decimal("19.90"), active=False, visits=7, big=2**62 + 1, ratio=0.1,
              comment="it's \"größe\" \\ 100%", born=dt.date(1990, 1, 2), wakes=dt.time(6, 30), seen=SEEN,
              waited=dt.timedelta(days=1, seconds=2), prefs={"theme": "dark", "sizes": [1, 2.5], "on": True},
              photo=b"\x00\xff'\\", token=uuid.UUID("12345678-1234-1234-1234-123456789012"))
customers = Customer.objects


def manage(*words):
    with contextlib.redirect_stdout(io.StringIO()) as output:
        call_command(*words)
    return output.getvalue()


def ann():
    return customers.filter(email=VALUES["email"])


def together(work):
    def run(number):
        with contextlib.closing(connection):
            for _ in range(3):
                with transaction.atomic():
                    work(number)
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(run, range(8)))


class Hour(SimpleTestCase):
    databases = {"default"}

    def test_01_first_migration(self):
        subprocess.run([sys.executable, "-m", "django", "makemigrations", "shop"], check=True,
                       env={**os.environ, "FIRST_SCHEMA": "1"}, stdout=subprocess.DEVNULL)
        manage("migrate")
        with connection.cursor() as cursor:
            cursor.execute("INSERT INTO shop_customer (email, balance, active, comment) VALUES ('old', 1.5, 1, '')")
            cursor.execute("INSERT INTO shop_order (customer_id, number, price, placed) VALUES (%s, 1, 2, NOW())",
                           [cursor.lastrowid])

    def test_02_second_migration_keeps_rows(self):
        manage("makemigrations", "shop", "--noinput")
        manage("migrate")
        old = Order.objects.select_related("customer").get().customer
        self.assertEqual((old.email, old.balance, old.visits, old.signed), ("old", Decimal("1.50"), 0, False))

    def test_03_all_types(self):
        made = customers.create(**VALUES)
        self.assertEqual(customers.values(*VALUES).get(pk=made.pk), VALUES)
        self.assertEqual(str(ann().get().balance), "19.90")
        for name, value in VALUES.items():
            self.assertEqual(customers.get(**{name: value}), made, name)

    def test_04_failover(self):
        subprocess.run(os.environ.get("FAILOVER", ":"), shell=True, check=True)

    def test_05_lookups(self):
        found = dict(email="ann@EXAMPLE.test", email__iexact="ANN@example.test", email__contains="Ann",
                     email__icontains="ANN", email__startswith="Ann", email__regex="^A.n", email__iregex="^a.N",
                     comment__endswith="100%", born__year=1990, born__month=1, born__week_day=3, born__week=1,
                     born__quarter=1, seen__date=SEEN.date(), seen__hour=3, seen__time=SEEN.time(),
                     seen__range=(SEEN, SEEN), balance__gt=Decimal("19.89"), prefs__theme="dark", prefs__on=True,
                     prefs__sizes__0=1, prefs__has_key="theme", prefs__contains={"theme": "dark"},
                     seen__lt=F("seen") + dt.timedelta(hours=1))
        missed = dict(email__contains="ANN", email__regex="^a", prefs__theme="light", prefs__has_key="none")
        for count, lookups in (1, found), (0, missed):
            for name, value in lookups.items():
                with self.subTest(name):
                    self.assertEqual(ann().filter(**{name: value}).count(), count)

    def test_06_expressions(self):
        for expression, value in [
                (F("balance") * 3, Decimal("59.70")), (F("visits") / 2.0, 3.5), (F("visits") % 4, 3),
                (fn.Length("comment"), 19), (fn.Upper(fn.Left("email", 3)), "ANN"), (fn.Substr("email", 5, 2), "ex"),
                (fn.Concat("email", Value("!")), "Ann@example.test!"), (fn.Coalesce("referrer_id", "big"), 2**62 + 1),
                (fn.TruncMonth("seen"), dt.datetime(2026, 1, 1, tzinfo=dt.timezone.utc)),
                (fn.TruncDate("seen"), SEEN.date()), (fn.TruncYear("born"), dt.date(1990, 1, 1)),
                (F("seen") - F("seen"), dt.timedelta()), (fn.Cast("visits", Customer.email.field), "7"),
                (F("prefs__theme"), "dark"), (Case(When(active=True, then=1), default=2), 2),
                (Window(fn.RowNumber(), order_by=F("id").desc()), 1)]:
            with self.subTest(repr(expression)):
                self.assertEqual(ann().annotate(x=expression).values_list("x", flat=True).get(), value)

    def test_07_relations(self):
        owner = ann().get()
        Order.objects.bulk_create([Order(customer=owner, number=n, price=Decimal(n) / 10) for n in (1, 2)])
        owner.tags.add(Tag.objects.get_or_create(name="new")[0], Tag.objects.create(name="rich"))
        self.assertEqual(owner.order_set.aggregate(a=Sum("price"), b=Avg("price"), c=Max("number")),
                         {"a": Decimal("0.30"), "b": Decimal("0.15"), "c": 2})
        self.assertEqual(customers.annotate(n=Count("order")).get(n__gt=1), owner)
        orders = Order.objects.filter(customer=OuterRef("pk")).order_by("-number")
        last = customers.filter(Exists(orders)).annotate(last=Subquery(orders.values("number")[:1]))
        self.assertEqual([each.last for each in last.order_by("id")[1:]], [2])
        self.assertEqual(len(ann().prefetch_related("tags").get().tags.all()), 2)
        self.assertEqual(customers.filter(Q(tags__name="new") | Q(tags__name="rich")).distinct().count(), 1)
        self.assertEqual(len(ann().values("id").union(customers.values("id")).order_by("id")), 2)
        self.assertEqual(customers.order_by(F("born").asc(nulls_last=True)).first(), owner)
        self.assertEqual(len(customers.order_by("?")), 2)

    def test_08_writes(self):
        self.assertEqual(ann().update(balance=F("balance") - Decimal("19.80")), 1)
        self.assertEqual(ann().filter(balance=Decimal("0.10")).update(visits=7), 1)
        self.assertEqual(Order.objects.filter(customer__email="old").update(number=5), 1)
        customers.bulk_create([Customer(email=f"c{n}") for n in range(8)] + [Customer(email="old")],
                              ignore_conflicts=True)
        rows = list(customers.filter(email__startswith="c"))
        for row in rows:
            row.visits = 1
        customers.bulk_update(rows, ["visits"])
        self.assertEqual(customers.filter(visits=1).count(), 8)
        self.assertFalse(customers.update_or_create(email="old", defaults={"visits": 3})[1])
        self.assertEqual(customers.get(email="old").delete()[0], 2)

    def test_09_constraints(self):
        owner = ann().get()
        self.assertRaises(IntegrityError, customers.create, email="ANN@example.test")
        self.assertRaises(IntegrityError, Order.objects.create, customer=owner, number=1, price=1)
        self.assertRaises(IntegrityError, Order.objects.create, customer_id=999999, number=1, price=1)
        self.assertRaises(IntegrityError, Order.objects.create, customer=owner, number=9, price=-1)
        self.assertRaises(IntegrityError, ann().update, visits=None)
        self.assertRaises(DataError, customers.create, email="x" * 121)
        self.assertRaises(DatabaseError, ann().update, visits=-1)

    def test_10_savepoint(self):
        with transaction.atomic():
            Tag.objects.create(name="kept")
            with self.assertRaises(IntegrityError), transaction.atomic():
                Tag.objects.create(name="undone")
                Tag.objects.create(name="kept")
        self.assertEqual([tag.name for tag in Tag.objects.filter(name__in=["kept", "undone"])], ["kept"])

    def test_11_threads(self):
        def own_row(number):
            row = customers.get(email=f"c{number}")
            row.balance += Decimal("0.10")
            row.save()

        def one_row(_):
            row = ann().select_for_update().get()
            row.visits += 1
            row.save()

        together(own_row)
        together(one_row)
        self.assertEqual(customers.filter(balance=Decimal("0.30")).count(), 8)
        self.assertEqual(ann().get().visits, 7 + 24)

    def test_12_admin(self):
        browser = Client()
        browser.force_login(User.objects.create_superuser("admin"))
        self.assertEqual(browser.post("/admin/auth/group/add/", {"name": "staff"}).status_code, 302)
        self.assertContains(browser.get("/admin/"), "staff")
        self.assertContains(browser.get("/admin/shop/customer/?q=ann&active__exact=0"), "1 result")
        self.assertContains(browser.get(f"/admin/shop/customer/{ann().get().pk}/change/"), "1990-01-02")

    def test_13_introspection(self):
        self.assertIn("No changes detected", manage("makemigrations", "--check"))
        self.assertIn("No migrations to apply", manage("migrate"))
        self.assertIn("no issues", manage("check", "--database", "default"))
        source = manage("inspectdb", "shop_customer", "shop_order")
        for line in ("email = models.CharField(unique=True, max_length=120)", "visits = models.PositiveIntegerField()",
                     "balance = models.DecimalField(max_digits=12, decimal_places=2)", "prefs = models.JSONField(",
                     "seen = models.DateTimeField(", "customer = models.ForeignKey(ShopCustomer",
                     "id = models.BigAutoField(primary_key=True)", "unique_together = (('customer', 'number'),)"):
            self.assertIn(line, source)

    def test_14_fixtures(self):
        before = list(customers.order_by("id").values("id", "email", "balance", "prefs", "photo"))
        manage("dumpdata", "shop", "--output", "shop.json")
        manage("flush", "--noinput")
        self.assertEqual(customers.count(), 0)
        manage("loaddata", "shop.json")
        self.assertEqual(list(customers.order_by("id").values(*before[0])), before)

    def test_15_migrate_back(self):
        manage("migrate", "shop", "0001")
        manage("migrate", "shop", "zero")
        self.assertNotIn("shop_order", connection.introspection.table_names())


if __name__ == "__main__":
    unittest.main(verbosity=2)
