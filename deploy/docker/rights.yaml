# Turns rights on in compose.yaml, with the password of root from the file root.password. Copy it beside that file as
# compose.override.yaml (docs/production.md#with-docker-compose).
x-closed: &closed
  secrets: [root-password]
  environment:
    KVORUM_ROOT_PASSWORD_FILE: /run/secrets/root-password
    # For commands that are run in the container.
    KVORUM_USER: root
    KVORUM_PASSWORD_FILE: /run/secrets/root-password

services:
  node1: *closed
  node2: *closed
  node3: *closed

secrets:
  root-password: { file: ./root.password }
