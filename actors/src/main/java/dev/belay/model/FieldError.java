package dev.belay.model;

/**
 * An invalid field in a user's input.
 *
 * @param field a path such as {@code disks[0].path}, prefixed with the VM's name if the input has
 *     several VMs
 * @param reason describes the allowed values and the actual value
 */
public record FieldError(String field, @WireName("why") String reason) {}
