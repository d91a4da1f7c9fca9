/** Boots backups without a network and on scratch files, to test them or to read single files. */
@NullMarked
package dev.belay.qemu.isolated;

import org.jspecify.annotations.NullMarked;
