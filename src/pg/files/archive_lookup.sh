#!/bin/sh
# archive_lookup.sh PROGRAM... - prints the first program that the shell could not run.
for program; do
    case $(command -v "$program") in
    "") false ;;
    /*) path=$(command -v "$program"); [ -f "$path" ] && [ -x "$path" ] ;;
    esac || { printf %s "$program"; break; }
done
