version: v2
modules:
  - path: .
lint:
  use:
    - STANDARD
  ignore:
    # gRPC's own protocols and error details: their names are given.
    - google
    - grpc
  ignore_only:
    # The book's API is kept as its clients know it: one message type serves several calls.
    SERVICE_SUFFIX: [log/v1/log.proto]
    RPC_REQUEST_RESPONSE_UNIQUE: [log/v1/log.proto]
    RPC_REQUEST_STANDARD_NAME: [log/v1/log.proto]
    RPC_RESPONSE_STANDARD_NAME: [log/v1/log.proto]
breaking:
  use:
    - FILE
