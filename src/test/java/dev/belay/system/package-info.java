/** System tests that inject failures into real nodes with real guests. */
@NullMarked
package dev.belay.system;

import org.jspecify.annotations.NullMarked;
