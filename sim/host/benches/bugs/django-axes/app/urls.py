import json
from collections.abc import Callable

from axes.models import AccessAttempt
from django.contrib import auth
from django.contrib.auth.models import User
from django.db import IntegrityError
from django.http import HttpRequest, JsonResponse
from django.urls import path
from django.views.decorators.http import require_POST


@require_POST
def signup(request: HttpRequest) -> JsonResponse:
    data = json.loads(request.body)
    try:
        user = User.objects.create_user(data["username"], password=data["password"])
    except IntegrityError:
        return JsonResponse({"error": "name taken"}, status=409)
    return JsonResponse({"id": user.id, "username": user.username}, status=201)


@require_POST
def login(request: HttpRequest) -> JsonResponse:
    data = json.loads(request.body)
    user = auth.authenticate(request, username=data["username"], password=data["password"])
    if user is None:
        return JsonResponse({"error": "wrong name or password"}, status=401)
    auth.login(request, user)
    return JsonResponse({"username": user.username})


@require_POST
def logout(request: HttpRequest) -> JsonResponse:
    auth.logout(request)
    return JsonResponse({"ok": True})


def signed_in(view: Callable[[HttpRequest], JsonResponse]) -> Callable[[HttpRequest], JsonResponse]:
    def guarded(request: HttpRequest) -> JsonResponse:
        if not request.user.is_authenticated:
            return JsonResponse({"error": "sign in first"}, status=401)
        return view(request)

    return guarded


@signed_in
def account(request: HttpRequest) -> JsonResponse:
    """The account page tells its owner about failed sign-ins."""
    attempts = AccessAttempt.objects.filter(username=request.user.username)
    return JsonResponse(
        {"username": request.user.username, "failed_logins": sum(a.failures_since_start for a in attempts)}
    )


urlpatterns = [
    path("health", lambda request: JsonResponse({"ok": True})),
    path("signup", signup),
    path("login", login),
    path("logout", logout),
    path("account", account),
]
