"""The models. With FIRST_SCHEMA set they are those of the first migration."""
# mypy: ignore-errors

import os

from django.db import models

FIRST = "FIRST_SCHEMA" in os.environ


class Tag(models.Model):
    name = models.SlugField(unique=not FIRST)


class Customer(models.Model):
    email = models.CharField(max_length=30 if FIRST else 120, unique=True)
    balance = models.DecimalField(max_digits=8 if FIRST else 12, decimal_places=2, default=0)
    active = models.BooleanField(default=True)
    visits = models.PositiveIntegerField(default=0, null=FIRST)
    big = models.BigIntegerField(null=True)
    ratio = models.FloatField(null=True)
    comment = models.TextField(blank=True)
    born = models.DateField(null=True, db_index=FIRST)
    wakes = models.TimeField(null=True)
    seen = models.DateTimeField(null=True)
    waited = models.DurationField(null=True)
    prefs = models.JSONField(null=True)
    photo = models.BinaryField(null=True)
    token = models.UUIDField(null=True)
    tags = models.ManyToManyField(Tag)
    if FIRST:
        fax = models.CharField(max_length=20, null=True, db_index=True)
    else:
        signed = models.BooleanField(default=False)
        referrer = models.ForeignKey("self", models.SET_NULL, null=True)


class Order(models.Model):
    customer = models.ForeignKey(Customer, models.CASCADE, null=FIRST)
    number = models.SmallIntegerField() if FIRST else models.IntegerField()
    price = models.DecimalField(max_digits=10, decimal_places=2)
    placed = models.DateTimeField(auto_now_add=True)

    class Meta:
        if not FIRST:
            unique_together = [("customer", "number")]
            indexes = [models.Index(fields=["-placed", "price"], name="by_time")]
            constraints = [models.CheckConstraint(check=models.Q(price__gte=0), name="not_negative")]
