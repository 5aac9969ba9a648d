#!/usr/bin/env bash
# Installs the clients' libraries and Apicurio Registry into .bin/schemas, and builds the Go clients.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
into=$here/../../.bin/schemas
# The plugin's version is that of the other suites, so they share its download.
readonly here into apicurio=3.3.3 plugin=org.apache.maven.plugins:maven-dependency-plugin:3.11.0

# One run of Maven after the other, because they share its local repository.
jars() {
  mvn -q -B "$plugin:copy" -DoutputDirectory="$PWD" -Dartifact="io.apicurio:apicurio-registry-app:$apicurio:tar.gz:all"
  tar -xzf ./*.tar.gz -C apicurio
  rm ./*.tar.gz
  mvn -q -B -f pom.xml "$plugin:copy-dependencies" -DincludeScope=runtime -DoutputDirectory="$PWD/java"
}

libraries() {
  rm -rf "$into"
  mkdir -p "$into/apicurio"
  cd "$into"
  cp "$here"/node/package*.json "$here/java/pom.xml" .
  jars &
  local job jobs=($!)
  python3 -m pip install -q --disable-pip-version-check --no-deps --no-compile --target python -r "$here/python/requirements.txt" &
  jobs+=($!)
  npm ci --no-audit --no-fund --ignore-scripts &
  jobs+=($!)
  for job in "${jobs[@]}"; do wait "$job"; done
}

stamp=$(cat "$here"/{install.sh,python/requirements.txt,node/package-lock.json,java/pom.xml} | cksum)
if [ "$(cat "$into/installed" 2>/dev/null)" != "$stamp" ]; then
  libraries
  echo "$stamp" >"$into/installed"
fi
# Confluent's serializers import its Kafka client, which links librdkafka.
CGO_ENABLED=1 go -C "$here/go" build -o "$into/go/" ./confluent ./franz
