from django.db import models


class Shelf(models.Model):
    name = models.CharField(max_length=100)


class Book(models.Model):
    shelf = models.ForeignKey(Shelf, on_delete=models.CASCADE)
    title = models.CharField(max_length=100)
