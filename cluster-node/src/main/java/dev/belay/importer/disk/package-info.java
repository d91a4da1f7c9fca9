/** Finds the files of another hypervisor's VM, and converts its disks to raw files. */
@NullMarked
package dev.belay.importer.disk;

import org.jspecify.annotations.NullMarked;
