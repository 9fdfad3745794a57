import json

from django.conf.urls import url
from django.contrib import auth
from django.contrib.auth.models import User
from django.db import IntegrityError
from django.http import HttpRequest, JsonResponse
from django.views.decorators.http import require_POST


@require_POST
def sign_up(request: HttpRequest) -> JsonResponse:
    form = json.loads(request.body)
    try:
        user = User.objects.create_user(form["username"], password=form["password"])
    except IntegrityError:
        return JsonResponse({"error": "the name is taken"}, status=409)
    return JsonResponse({"username": user.username}, status=201)


@require_POST
def log_in(request: HttpRequest) -> JsonResponse:
    form = json.loads(request.body)
    user = auth.authenticate(username=form["username"], password=form["password"])
    if user is None:
        return JsonResponse({"error": "wrong name or password"}, status=401)
    auth.login(request, user)
    return me(request)


@require_POST
def log_out(request: HttpRequest) -> JsonResponse:
    auth.logout(request)
    return me(request)


@require_POST
def preferences(request: HttpRequest) -> JsonResponse:
    if not request.user.is_authenticated():
        return JsonResponse({"error": "log in first"}, status=401)
    request.session["theme"] = json.loads(request.body)["theme"]
    return me(request)


def me(request: HttpRequest) -> JsonResponse:
    return JsonResponse({"username": request.user.username or None, "theme": request.session.get("theme", "light")})


urlpatterns = [
    url(r"^health$", lambda request: JsonResponse({"ok": True})),
    url(r"^signup$", sign_up),
    url(r"^login$", log_in),
    url(r"^logout$", log_out),
    url(r"^preferences$", preferences),
    url(r"^me$", me),
]
