import json

from django.http import HttpRequest, JsonResponse
from django.shortcuts import get_object_or_404
from django.urls import path
from django.views.decorators.http import require_POST

from .models import Article


def shown(article: Article) -> dict[str, object]:
    return {"id": article.id, "title": article.title, "tags": sorted(tag.name for tag in article.tags.all())}


def articles(request: HttpRequest) -> JsonResponse:
    if request.method == "POST":
        return JsonResponse(shown(Article.objects.create(title=json.loads(request.body)["title"])), status=201)
    found = Article.objects.order_by("id")
    if "tag" in request.GET:
        found = found.filter(tags__name=request.GET["tag"])
    return JsonResponse({"articles": [{"id": a.id, "title": a.title} for a in found]})


def article(request: HttpRequest, pk: int) -> JsonResponse:
    return JsonResponse(shown(get_object_or_404(Article, pk=pk)))


@require_POST
def tags(request: HttpRequest, pk: int) -> JsonResponse:
    article = get_object_or_404(Article, pk=pk)
    article.tags.add(json.loads(request.body)["name"])
    return JsonResponse(shown(article))


urlpatterns = [
    path("health", lambda request: JsonResponse({"ok": True})),
    path("articles", articles),
    path("articles/<int:pk>", article),
    path("articles/<int:pk>/tags", tags),
]
