- name: Pull and build the images
  run: |
    # A service may name an image that another one builds. If an image is still missing, firedrill says so.
    docker compose@FILES@ pull --quiet --ignore-buildable --ignore-pull-failures
    docker compose@FILES@ build
# Install what your client and your checks need here.
