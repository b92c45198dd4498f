#!/bin/sh
# Starts Debian's Chromium without the parts of its own windows that are web pages. They take a fifth of a test's CPU time.
features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,InitialWebUI,WebUIReloadButton,PreloadTopChromeWebUI

# Chromium reads only the last --disable-features, and Playwright has a list of its own.
for argument; do
  shift
  case $argument in
    --disable-features=*) features="$features,${argument#*=}" ;;
    *) set -- "$@" "$argument" ;;
  esac
done
exec /usr/bin/chromium "--disable-features=$features" "$@"
