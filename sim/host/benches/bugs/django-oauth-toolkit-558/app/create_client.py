import django
from django.apps import apps

django.setup()
apps.get_model("oauth2_provider", "Application").objects.get_or_create(
    client_id="mobile", defaults={"name": "Mobile", "client_type": "public", "authorization_grant_type": "password"}
)
