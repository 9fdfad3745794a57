import waffle
from django.contrib import admin
from django.http import HttpRequest, JsonResponse
from django.urls import path


def feature(request: HttpRequest, name: str) -> JsonResponse:
    return JsonResponse({"name": name, "active": waffle.switch_is_active(name)})


urlpatterns = [
    path("health", lambda request: JsonResponse({"ok": True})),
    path("admin/", admin.site.urls),
    path("features/<name>", feature),
]
