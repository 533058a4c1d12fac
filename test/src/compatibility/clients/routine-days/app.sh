#!/usr/bin/env bash
# The application of app.ts, written with curl. Run as `app.sh gateway` or `app.sh v2`.
set -u
api=$1
flags=(--silent --show-error --fail-with-body --noproxy '*' --cacert "$APP_CA" --cert "$APP_CERT" --key "$APP_KEY")

encode() { printf %s "$1" | base64 -w 0; }
field() { grep --line-buffered -o "\"$1\":\"[^\"]*" | sed -u 's/.*"//'; }

gateway() { curl "${flags[@]}" "$APP_URL/v3/$1" --data "$2" "${@:3}"; }
gateway_write() { gateway kv/put "{\"key\":\"$(encode "/data/$APP_NAME")\"}" --max-time 10; }
gateway_read() { gateway kv/range "{\"key\":\"$(encode "/data/$APP_NAME")\"}" --max-time 10; }
gateway_renew() { gateway lease/keepalive "{\"ID\":\"${ids[$1]}\"}" --max-time 10; }

gateway_login() {
  local token
  token=$(gateway auth/authenticate "{\"name\":\"$APP_USER\",\"password\":\"$APP_PASSWORD\"}" | field token)
  flags+=(--header "Authorization: $token")
}

gateway_watch() {
  gateway watch "{\"create_request\":{\"key\":\"$(encode "/$1/")\",\"range_end\":\"$(encode "/${1}0")\"}}" --no-buffer 2>&1 |
    grep --line-buffered -oE '"(key|cancel_reason|message)":"[^"]+|curl: .*' | while read -r found; do
    if [[ $found == '"key"'* ]]; then echo "event $(base64 -d <<<"${found##*\"}")"; else echo "lost $1 watch: $found"; fi
  done
}

gateway_acquire() {
  declare -gA ids
  for ability in lease lock; do ids[$ability]=$(gateway lease/grant "{\"TTL\":$APP_TTL}" | field ID); done
  gateway kv/put "{\"key\":\"$(encode "/leases/$APP_NAME")\",\"lease\":\"${ids[lease]}\"}" &&
    gateway lock/lock "{\"name\":\"$(encode "/locks/$APP_NAME")\",\"lease\":\"${ids[lock]}\"}"
}

# In v2, a lease or a lock is a key with a TTL.
v2() { curl "${flags[@]}" "$APP_URL/v2/keys/$1" "${@:2}"; }
v2_write() { v2 "data/$APP_NAME" -X PUT --data value=x --max-time 10; }
v2_read() { v2 "data/$APP_NAME" --max-time 10; }
v2_renew() { v2 "${1}s/$APP_NAME" -X PUT --data "ttl=$APP_TTL&refresh=true&prevExist=true" --max-time 10; }
v2_login() { flags+=(--user "$APP_USER:$APP_PASSWORD"); }
v2_create() { v2 "$1/$APP_NAME" -X PUT --data "value=x&ttl=$APP_TTL&prevExist=false"; }
v2_acquire() { v2_create leases && v2_create locks; }

# A v2 stream has no message for an error, so its end is the report.
v2_watch() {
  v2 "$1?wait=true&recursive=true&stream=true" --no-buffer | field key | while read -r key; do echo "event $key"; done
  echo "lost $1 watch: the response ended"
}

# Takes an ability, a round and a command.
attempt() {
  local output
  if output=$("${@:3}" 2>&1); then echo "ok $1 $2"; else echo "failed $1: ${output//$'\n'/ }"; fi
}

if [ -n "$APP_USER" ]; then "${api}_login"; fi
for folder in config jobs; do "${api}_watch" $folder & done

"${api}_acquire" >&2 || kill 0
while sleep $((APP_TTL / 3)); do
  for ability in lease lock; do attempt $ability renewal "${api}_renew" $ability; done
done &

while read -r round; do
  attempt write "$round" "${api}_write"
  attempt read "$round" "${api}_read"
done
