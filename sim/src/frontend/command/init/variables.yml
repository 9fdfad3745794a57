- name: Provide the variable file of @SECRET@
  env:
    CONTENT: ${{ secrets.@SECRET@ }}
  run: |
    file=@FILE@
    if [ -n "$CONTENT" ]; then
      mkdir -p "$(dirname "$file")"
      printf '%s\n' "$CONTENT" >"$file"
    elif [ ! -e "$file" ]; then
      @FALLBACK@
    fi
