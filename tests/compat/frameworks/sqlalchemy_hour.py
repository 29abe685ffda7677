"""The first hour with SQLAlchemy and Alembic. Each migration is what autogenerate proposes."""
# mypy: ignore-errors

import datetime as dt
import os
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import sqlalchemy as sa
from alembic.autogenerate import compare_metadata, produce_migrations, render_python_code
from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy import func, orm
from sqlalchemy.dialects import mysql

engine = sa.create_engine(os.environ["DATABASE_URL"].replace("mysql:", "mysql+pymysql:"), future=True)
transaction = orm.sessionmaker(engine, future=True).begin
VALUES = dict(email="Ann@example.test", balance=Decimal("19.90"), active=False, visits=7, big=2**62 + 1, ratio=0.5,
              comment="it's \"größe\" \\ 100% 🙂", born=dt.date(1990, 1, 2), wakes=dt.time(6, 30),
              seen=dt.datetime(2026, 1, 2, 3, 4, 5), prefs={"theme": "dark", "sizes": [1, 2.5]},
              photo=b"\x00\xff'\\", plan="paid")


def models(first):
    base = orm.declarative_base()

    class Customer(base):
        __tablename__ = "customers"
        id = sa.Column(sa.Integer, primary_key=True)
        email = sa.Column(sa.String(30 if first else 120), unique=True, nullable=first)
        balance = sa.Column(sa.Numeric(8 if first else 12, 2), nullable=False, server_default="0.00")
        active = sa.Column(sa.Boolean, default=True)
        visits = sa.Column(sa.SmallInteger if first else sa.Integer)
        big = sa.Column(sa.BigInteger, comment="can be large")
        ratio = sa.Column(sa.Float)
        born = sa.Column(sa.Date, index=first)
        wakes = sa.Column(sa.Time)
        seen = sa.Column(sa.DateTime, server_default=sa.text("CURRENT_TIMESTAMP"))
        prefs = sa.Column(sa.JSON)
        photo = sa.Column(sa.LargeBinary)
        plan = sa.Column(sa.Enum("free", "paid"))
        if first:
            fax = sa.Column(sa.String(20))
        else:
            comment = sa.Column(sa.Text)
            orders = orm.relationship("Order", passive_deletes=True)

    class Order(base):
        __tablename__ = "orders"
        id = sa.Column(sa.Integer, primary_key=True)
        customer_id = sa.Column(sa.Integer, index=True)
        number = sa.Column(sa.Integer)
        price = sa.Column(sa.Numeric(10, 2))
        if not first:
            __table_args__ = (sa.ForeignKeyConstraint(["customer_id"], ["customers.id"], "owner", ondelete="CASCADE"),
                              sa.UniqueConstraint("number", "customer_id", name="one_number"))

    return Customer, Order


Customer, Order = models(first=False)


def context_of(connection):
    return MigrationContext.configure(connection, opts={"compare_type": True})


def migrate(metadata):
    with engine.begin() as connection:
        context = context_of(connection)
        script = render_python_code(produce_migrations(context, metadata).upgrade_ops, migration_context=context)
        exec("if True:\n    " + script, {"op": Operations(context), "sa": sa, "mysql": mysql})


def ann(session, *columns):
    return session.query(*columns or [Customer]).filter(Customer.email == "ann@example.test")


def together(work):
    def run(number):
        for _ in range(3):
            with transaction() as session:
                work(session, number)
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(run, range(8)))


class Hour(unittest.TestCase):
    def test_01_first_migration(self):
        customer, order = models(first=True)
        migrate(customer.metadata)
        with transaction() as session:
            session.add_all([customer(id=1, email="old", balance=1.5), order(customer_id=1, number=1)])

    def test_02_second_migration_keeps_rows(self):
        migrate(Customer.metadata)
        with transaction() as session:
            old = session.query(Customer).one()
            self.assertEqual((old.email, old.balance, len(old.orders)), ("old", Decimal("1.50"), 1))

    def test_03_all_types(self):
        with transaction() as session:
            session.add(Customer(**VALUES, orders=[Order(number=n, price=Decimal(n) / 10) for n in (1, 2)]))
        with transaction() as session:
            self.assertEqual({name: getattr(ann(session).one(), name) for name in VALUES}, VALUES)
            for name in VALUES.keys() - {"prefs"}:
                self.assertEqual(session.query(Customer).filter_by(**{name: VALUES[name]}).count(), 1, name)

    def test_04_failover(self):
        subprocess.run(os.environ.get("FAILOVER", ":"), shell=True, check=True)

    def test_05_queries(self):
        for expression, value in [
                (Customer.prefs["theme"], "dark"), (Customer.prefs["theme"].as_string(), "dark"),
                (Customer.prefs[("sizes", 0)].as_integer(), 1), (Customer.balance * 3, Decimal("59.70")),
                (Customer.visits / 2, Decimal("3.5")), (Customer.email + "!", "Ann@example.test!"),
                (sa.extract("year", Customer.born), 1990), (func.date_format(Customer.seen, "%Y/%m"), "2026/01"),
                (sa.cast(Customer.visits, sa.String), "7"), (Customer.email.ilike("ANN%"), True),
                (Customer.email.regexp_match("^A"), True), (Customer.big.is_distinct_from(None), True),
                (Customer.id.in_([]), False), (Customer.seen < func.now() + sa.text("INTERVAL 90 YEAR"), True),
                (Customer.orders.any(Order.number == 2), True)]:
            with self.subTest(str(expression.compile(engine))), transaction() as session:
                self.assertEqual(ann(session, expression, Customer.id).one()[0], value)
        with transaction() as session:
            totals = session.query(func.sum(Order.price)).group_by(Order.customer_id).having(func.count() > 1)
            self.assertEqual(totals.scalar(), Decimal("0.30"))
            page = session.query(Customer).options(orm.joinedload(Customer.orders)).order_by(Customer.id).offset(1)
            self.assertEqual([len(each.orders) for each in page], [2])

    def test_06_writes(self):
        with transaction() as session:
            session.execute(sa.insert(Customer), [{"email": f"c{n}"} for n in range(8)])
            insert = mysql.insert(Customer).values(email="old", visits=3)
            upsert = session.execute(insert.on_duplicate_key_update(visits=insert.inserted.visits))
            self.assertEqual((upsert.rowcount, upsert.lastrowid), (2, 1))
            joined = sa.update(Order.__table__).where(Order.customer_id == Customer.id, Customer.email == "old")
            self.assertEqual(session.execute(joined.values(price=5)).rowcount, 1)
            session.delete(session.get(Customer, 1))
        with transaction() as session:
            self.assertEqual(session.query(Order).count(), 2)

    def test_07_constraints_and_savepoints(self):
        with transaction() as session:
            session.add(Customer(email="kept"))
            for row, error in [(Customer(email="KEPT"), sa.exc.IntegrityError),
                               (Order(customer_id=999999), sa.exc.IntegrityError),
                               (Customer(email="x" * 121), sa.exc.DataError)]:
                with self.assertRaises(error), session.begin_nested():
                    session.add(row)
        with transaction() as session:
            self.assertEqual(session.query(Customer).count(), 10)

    def test_08_pool(self):
        def own_row(session, number):
            session.query(Customer).filter_by(email=f"c{number}").one().balance += Decimal("0.10")

        def one_row(session, _):
            ann(session).with_for_update().one().visits += 1

        together(own_row)
        together(one_row)
        with transaction() as session:
            self.assertEqual(session.query(Customer).filter_by(balance=Decimal("0.30")).count(), 8)
            self.assertEqual(ann(session).one().visits, 7 + 24)

    def test_09_introspection(self):
        with engine.connect() as connection:
            self.assertEqual(compare_metadata(context_of(connection), Customer.metadata), [])

    def test_10_drop_all(self):
        Customer.metadata.drop_all(engine)
        self.assertEqual(sa.inspect(engine).get_table_names(), [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
