package dev.belay.model;

/**
 * An invalid field in a user's input.
 *
 * @param field like {@code disks[0].path}; of one of several VMs, with its name in front
 * @param reason what is allowed and what came instead
 */
public record FieldError(String field, @WireName("why") String reason) {}
