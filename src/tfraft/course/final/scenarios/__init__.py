"""The scenes of the final step, their runs, and the moves of which the runs are made."""
