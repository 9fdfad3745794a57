from __future__ import annotations

import json

from django.conf.urls import url
from django.http import HttpRequest, JsonResponse
from django.shortcuts import get_object_or_404
from django.views.decorators.http import require_POST
from oscar.apps.basket.models import Basket
from oscar.apps.catalogue.models import Product
from oscar.apps.checkout.calculators import OrderTotalCalculator
from oscar.apps.order.models import Order
from oscar.apps.order.utils import OrderCreator
from oscar.apps.partner.strategy import Selector
from oscar.apps.shipping.methods import NoShippingRequired


def shown_product(product: Product) -> dict[str, object]:
    info = Selector().strategy().fetch_for_product(product)
    return {"id": product.id, "title": product.title, "available": info.stockrecord.net_stock_level}


def shown_basket(basket: Basket) -> dict[str, object]:
    lines = [{"title": line.product.title, "quantity": line.quantity} for line in basket.lines.all()]
    return {"id": basket.id, "status": basket.status, "lines": lines}


def shown_order(order: Order) -> dict[str, object]:
    lines = [{"title": line.title, "quantity": line.quantity} for line in order.lines.all()]
    return {"number": str(order.number), "email": order.guest_email, "total": order.total_incl_tax, "lines": lines}


def open_basket(pk: str) -> Basket:
    basket = get_object_or_404(Basket.open.select_for_update(), pk=pk)
    basket.strategy = Selector().strategy()
    return basket


def products(request: HttpRequest) -> JsonResponse:
    return JsonResponse({"products": [shown_product(product) for product in Product.objects.order_by("id")]})


def product(request: HttpRequest, pk: str) -> JsonResponse:
    return JsonResponse(shown_product(get_object_or_404(Product, pk=pk)))


@require_POST
def baskets(request: HttpRequest) -> JsonResponse:
    return JsonResponse(shown_basket(Basket.objects.create()), status=201)


def basket(request: HttpRequest, pk: str) -> JsonResponse:
    return JsonResponse(shown_basket(get_object_or_404(Basket, pk=pk)))


@require_POST
def lines(request: HttpRequest, pk: str) -> JsonResponse:
    form = json.loads(request.body)
    basket = open_basket(pk)
    basket.add_product(get_object_or_404(Product, pk=form["product_id"]), form["quantity"])
    return JsonResponse(shown_basket(basket))


@require_POST
def checkout(request: HttpRequest, pk: str) -> JsonResponse:
    basket = open_basket(pk)
    if basket.is_empty:
        return JsonResponse({"error": "the basket is empty"}, status=409)
    for line in basket.all_lines():
        permitted, reason = line.purchase_info.availability.is_purchase_permitted(line.quantity)
        if not permitted:
            return JsonResponse({"error": str(reason)}, status=409)
    method = NoShippingRequired()
    charge = method.calculate(basket)
    total = OrderTotalCalculator().calculate(basket, charge)
    order = OrderCreator().place_order(basket, total, method, charge, guest_email=json.loads(request.body)["email"])
    basket.submit()
    return JsonResponse(shown_order(order), status=201)


def order(request: HttpRequest, number: str) -> JsonResponse:
    return JsonResponse(shown_order(get_object_or_404(Order, number=number)))


urlpatterns = [
    url(r"^health$", lambda request: JsonResponse({"ok": True})),
    url(r"^products$", products),
    url(r"^products/(\d+)$", product),
    url(r"^baskets$", baskets),
    url(r"^baskets/(\d+)$", basket),
    url(r"^baskets/(\d+)/lines$", lines),
    url(r"^baskets/(\d+)/checkout$", checkout),
    url(r"^orders/(\d+)$", order),
]
