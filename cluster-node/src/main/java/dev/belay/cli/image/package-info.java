/** The {@code belay image} command, which manages disk images and ISOs. */
@NullMarked
package dev.belay.cli.image;

import org.jspecify.annotations.NullMarked;
