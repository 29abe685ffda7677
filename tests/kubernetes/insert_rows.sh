#!/usr/bin/env bash
# Inserts rows through the Service for at most an hour, and prints the time and the key of each acknowledged one.
# It runs in Sextant's image, where OpenSSL is the only client for HTTPS. Its timeout is that of the guide.
login=$(tr -d '\n' </client/login | base64 --wrap 0)
while ((SECONDS < 3600)); do
  key=$HOSTNAME-$EPOCHREALTIME
  body="{\"requests\":[{\"type\":\"execute\",\"stmt\":{\"sql\":\"INSERT INTO load_rows VALUES('$key')\"}},{\"type\":\"close\"}]}"
  answer=$(printf '%s\r\n' "POST /v2/pipeline HTTP/1.1" "Host: edge.sextant" "Authorization: Basic $login" \
    "Connection: close" "Content-Length: $((${#body} + 2))" "" "$body" |
    timeout 30 openssl s_client -quiet -connect edge.sextant:8080 -CAfile /client/ca.pem -no-CAstore -no-CApath \
      -verify_hostname edge.sextant -verify_return_error 2>/dev/null)
  if [[ $answer == *'"affected_row_count":1'* ]]; then echo "$EPOCHREALTIME $key"; fi
  read -r -t 0.3 <> <(:)
done
