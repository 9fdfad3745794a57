import json

from cacheops import cached_as
from django.conf import settings
from django.http import HttpRequest, JsonResponse
from django.shortcuts import get_object_or_404
from django.urls import path
from django.views.decorators.http import require_POST

from .models import Book, Shelf


def books_on(shelf: Shelf) -> list[dict[str, object]]:
    @cached_as(Book.objects.filter(shelf=shelf), **settings.CACHED_AS_OPTIONS)
    def listing() -> list[dict[str, object]]:
        return [{"id": book.id, "title": book.title} for book in Book.objects.filter(shelf=shelf).order_by("id")]

    return listing()


def shelves(request: HttpRequest) -> JsonResponse:
    if request.method == "POST":
        shelf = Shelf.objects.create(name=json.loads(request.body)["name"])
        return JsonResponse({"id": shelf.id, "name": shelf.name}, status=201)
    return JsonResponse({"shelves": list(Shelf.objects.order_by("id").values("id", "name"))})


def shelf(request: HttpRequest, pk: int) -> JsonResponse:
    shelf = get_object_or_404(Shelf, pk=pk)
    return JsonResponse({"id": shelf.id, "name": shelf.name, "books": books_on(shelf)})


@require_POST
def books(request: HttpRequest, pk: int) -> JsonResponse:
    book = Book.objects.create(shelf=get_object_or_404(Shelf, pk=pk), title=json.loads(request.body)["title"])
    return JsonResponse({"id": book.id, "title": book.title}, status=201)


urlpatterns = [
    path("health", lambda request: JsonResponse({"ok": True})),
    path("shelves", shelves),
    path("shelves/<int:pk>", shelf),
    path("shelves/<int:pk>/books", books),
]
