import django
from django.apps import apps

django.setup()
kind, _ = apps.get_model("catalogue", "ProductClass").objects.get_or_create(name="Kitchen", requires_shipping=False)
product, _ = apps.get_model("catalogue", "Product").objects.get_or_create(title="Teapot", product_class=kind)
partner, _ = apps.get_model("partner", "Partner").objects.get_or_create(name="Warehouse")
apps.get_model("partner", "StockRecord").objects.get_or_create(
    product=product, partner=partner, partner_sku="teapot", defaults={"price_excl_tax": 20, "num_in_stock": 100000}
)
