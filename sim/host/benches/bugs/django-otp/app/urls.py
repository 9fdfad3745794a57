import json
from collections.abc import Callable

import django_otp
from django.contrib import auth
from django.contrib.auth.models import User
from django.db import IntegrityError
from django.http import HttpRequest, JsonResponse
from django.urls import path
from django.views.decorators.http import require_POST
from django_otp.forms import OTPTokenForm
from django_otp.plugins.otp_static.models import StaticDevice, StaticToken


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


@require_POST
@signed_in
def backup_codes(request: HttpRequest) -> JsonResponse:
    if django_otp.user_has_device(request.user):
        return JsonResponse({"error": "you have backup codes"}, status=409)
    device = StaticDevice.objects.create(user=request.user, name="backup")
    codes = [device.token_set.create(token=StaticToken.random_token()).token for _ in range(5)]
    return JsonResponse({"device": device.persistent_id, "codes": codes}, status=201)


@require_POST
@signed_in
def verify(request: HttpRequest) -> JsonResponse:
    form = OTPTokenForm(request.user, request, json.loads(request.body))
    if not form.is_valid():
        return JsonResponse({"error": "invalid code"}, status=403)
    django_otp.login(request, request.user.otp_device)
    return JsonResponse({"verified": True})


@signed_in
def account(request: HttpRequest) -> JsonResponse:
    left = StaticToken.objects.filter(device__user=request.user).count()
    return JsonResponse({"username": request.user.username, "verified": request.user.is_verified(), "codes_left": left})


urlpatterns = [
    path("health", lambda request: JsonResponse({"ok": True})),
    path("signup", signup),
    path("login", login),
    path("logout", logout),
    path("backup-codes", backup_codes),
    path("verify", verify),
    path("account", account),
]
