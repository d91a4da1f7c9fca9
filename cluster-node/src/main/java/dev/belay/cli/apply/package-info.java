/** {@code belay apply}, which makes VMs and backup jobs match a directory of files. */
@NullMarked
package dev.belay.cli.apply;

import org.jspecify.annotations.NullMarked;
