"""The admin site, with the models of the shop."""

from django.contrib import admin
from django.urls import path
from shop.models import Customer, Order

admin.site.register(Customer, search_fields=["email"], list_filter=["active"], date_hierarchy="seen")
admin.site.register(Order)
urlpatterns = [path("admin/", admin.site.urls)]
