package dev.belay.model.spec;

import java.util.Optional;

/**
 * A VM's CD drive. Several VMs may use the same ISO.
 *
 * @param name unique among the VM's drives; consists of letters, digits and '-'
 * @param image the ISO's absolute path, which is the same on every server, or a {@code
 *     ClusterImage#reference}; empty if no ISO is inserted
 */
public record CdromSpec(String name, Optional<String> image) {}
