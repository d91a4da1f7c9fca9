package dev.belay.cli.apply;

import dev.belay.cli.client.ApiPaths;
import dev.belay.input.DocumentLines;
import dev.belay.model.FieldError;
import java.nio.file.Path;
import tools.jackson.databind.node.ObjectNode;

/**
 * One VM, backup job, backup target or replication in a file.
 *
 * @param body the settings, as the API takes them
 * @param pointer where it is in its document, which may be a list
 */
record Definition(
        Kind kind, String name, ObjectNode body, Path file, DocumentLines lines, String pointer) {
    /** In the order in which they are applied, because jobs refer to targets and VMs. */
    enum Kind {
        BACKUP_TARGET("backup-target", "backup target"),
        VM("vm", "VM"),
        BACKUP_JOB("backup-job", "backup job"),
        REPLICATION("replication", "replication");

        final String id;
        final String label;

        Kind(String id, String label) {
            this.id = id;
            this.label = label;
        }

        String listPath() {
            return "/" + id + "s";
        }

        String pathOf(String name) {
            return listPath() + "/" + ApiPaths.encode(name);
        }
    }

    String locationOf(String field) {
        return file + ":" + lines.lineOf(pointer, field);
    }

    String describe(FieldError error) {
        return "%s: %s: %s".formatted(locationOf(error.field()), error.field(), error.reason());
    }
}
