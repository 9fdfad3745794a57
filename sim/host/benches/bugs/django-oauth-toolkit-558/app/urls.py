import json

from django.contrib.auth.models import User
from django.db import IntegrityError
from django.http import HttpRequest, JsonResponse
from django.urls import path
from django.views.decorators.http import require_POST
from oauth2_provider.decorators import protected_resource
from oauth2_provider.models import AccessToken
from oauth2_provider.views import TokenView


@require_POST
def sign_up(request: HttpRequest) -> JsonResponse:
    form = json.loads(request.body)
    try:
        user = User.objects.create_user(form["username"], password=form["password"])
    except IntegrityError:
        return JsonResponse({"error": "the name is taken"}, status=409)
    return JsonResponse({"username": user.username}, status=201)


@protected_resource()
def me(request: HttpRequest) -> JsonResponse:
    return JsonResponse({"username": request.resource_owner.username})


@protected_resource()
def authorizations(request: HttpRequest) -> JsonResponse:
    tokens = AccessToken.objects.filter(user=request.resource_owner).select_related("application").order_by("id")
    return JsonResponse({"authorizations": [{"application": t.application.name, "scope": t.scope} for t in tokens]})


urlpatterns = [
    path("health", lambda request: JsonResponse({"ok": True})),
    path("signup", sign_up),
    path("o/token/", TokenView.as_view()),
    path("me", me),
    path("me/authorizations", authorizations),
]
