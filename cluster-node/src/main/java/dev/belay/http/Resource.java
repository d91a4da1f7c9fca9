package dev.belay.http;

/** A group of handlers. */
public interface Resource {
    /** Adds each handler under its {@code operationId} in {@code openapi.yaml}. */
    void register(RouteTable routes);
}
