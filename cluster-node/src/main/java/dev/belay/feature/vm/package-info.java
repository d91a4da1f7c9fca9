/** The API for VMs, their disks, screens and consoles. */
@NullMarked
package dev.belay.feature.vm;

import org.jspecify.annotations.NullMarked;
