import json

from django.http import HttpRequest, JsonResponse
from django.shortcuts import get_object_or_404
from django.urls import path
from django.views.decorators.http import require_POST

from .models import Category


def brief(node: Category) -> dict[str, object]:
    return {"id": node.id, "name": node.name}


def roots(request: HttpRequest) -> JsonResponse:
    if request.method == "POST":
        return JsonResponse(brief(Category.add_root(name=json.loads(request.body)["name"])), status=201)
    return JsonResponse({"categories": [brief(node) for node in Category.get_root_nodes()]})


def category(request: HttpRequest, pk: int) -> JsonResponse:
    node = get_object_or_404(Category, pk=pk)
    return JsonResponse(
        {**brief(node), "child_count": node.get_children_count(), "children": [brief(c) for c in node.get_children()]}
    )


@require_POST
def children(request: HttpRequest, pk: int) -> JsonResponse:
    parent = get_object_or_404(Category, pk=pk)
    return JsonResponse(brief(parent.add_child(name=json.loads(request.body)["name"])), status=201)


urlpatterns = [
    path("health", lambda request: JsonResponse({"ok": True})),
    path("categories", roots),
    path("categories/<int:pk>", category),
    path("categories/<int:pk>/children", children),
]
