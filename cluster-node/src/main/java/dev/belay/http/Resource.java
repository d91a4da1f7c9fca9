package dev.belay.http;

/** A group of related HTTP API handlers. */
public interface Resource {
    /**
     * Registers each handler, using the {@code operationId} from {@code openapi.yaml} as its key.
     */
    void register(RouteTable routes);
}
