"""A sequence in chunks behaves like a list, also while copies of it exist."""

import random

import pytest

from tests.support.systems import takes_long
from tfraft.store.types.chunks import MAX_ITEMS, Chunks

SIZE = 5 * MAX_ITEMS


def changed(chunks, model, rng):
    """Apply one random change to both."""
    place = rng.randrange(len(model))
    match rng.randrange(8):
        case 0:
            chunks.append(-place)
            model.append(-place)
        case 1:
            chunks.append_left(-place)
            model.insert(0, -place)
        case 2:
            assert chunks.pop() == model.pop()
        case 3:
            assert chunks.pop_left() == model.pop(0)
        case 4:
            chunks.insert(place, -place)
            model.insert(place, -place)
        case 5:
            end = min(len(model) - 1, place + rng.choice([1, 10, 3 * MAX_ITEMS]))
            removed = chunks.delete(place, end)
            assert [item for piece in removed for item in piece] == model[place:end]
            del model[place:end]
        case 6:
            chunks[place] = -place
            model[place] = -place
        case 7 if len(model) > 99:
            item, most, from_end = rng.choice([-place, model[place]]), rng.choice([1, 2, 99]), rng.random() < 0.5
            indexes = [index for index, each in enumerate(model) if each == item]
            indexes = indexes[::-1] if from_end else indexes
            assert list(chunks.indexes_of(item, from_end)) == indexes
            assert chunks.remove(item, most, from_end) == len(indexes[:most])
            for index in sorted(indexes[:most], reverse=True):
                del model[index]


@takes_long
@pytest.mark.parametrize("seed", range(20))
def test_a_sequence_in_chunks_behaves_like_a_list(seed):
    rng = random.Random(seed)
    chunks, model = Chunks(range(SIZE)), list(range(SIZE))
    for _ in range(60):
        changed(chunks, model, rng)
        assert (len(chunks), list(chunks)) == (len(model), model)
        place = rng.randrange(len(model))
        assert chunks[place] == model[place]
        assert list(chunks.items_from(place)) == model[place:]
        assert list(chunks.items_before(place)) == model[:place][::-1]


@pytest.mark.ci
@pytest.mark.parametrize("seed", range(10))
def test_a_copy_and_its_original_change_independently(seed):
    rng = random.Random(seed)
    pairs = [(Chunks(range(SIZE)), list(range(SIZE)))]
    for _ in range(60):
        chunks, model = rng.choice(pairs)
        pairs.append((chunks.copy(), model.copy()))
        changed(*rng.choice(pairs), rng)
        assert all(list(chunks) == model for chunks, model in pairs)


@pytest.mark.ci
@pytest.mark.parametrize("seed", range(10))
def test_a_sorted_sequence_stays_sorted_and_finds_its_items(seed):
    rng = random.Random(seed)
    numbers = [rng.randrange(10**6) for _ in range(SIZE)]
    chunks = Chunks()
    for number in numbers:
        chunks.add(number)
    numbers.sort()
    assert list(chunks) == numbers
    for _ in range(100):
        number = rng.choice([*numbers[:100], rng.randrange(10**6)])
        assert chunks.index_of(number) == sum(other < number for other in numbers)
        assert list(chunks.starting_at(number)) == [other for other in numbers if other >= number]
        assert list(chunks.ending_before(number)) == [other for other in numbers[::-1] if other < number]
        assert chunks.discard(number) == (number in numbers)
        if number in numbers:
            numbers.remove(number)
    assert list(chunks) == numbers


def test_an_item_is_replaced_in_its_place():
    chunks = Chunks((number, b"old") for number in range(SIZE))
    copy = chunks.copy()
    chunks.replace((1500, b"old"), (1500, b"new"))
    assert (chunks[1500], copy[1500]) == ((1500, b"new"), (1500, b"old"))


def test_a_copy_of_a_large_sequence_copies_no_items():
    chunks = Chunks(range(SIZE))
    pieces = zip(chunks.chunks(), chunks.copy().chunks(), strict=True)
    assert all(one is other for one, other in pieces)


def test_an_empty_sequence_has_no_first_or_last_item():
    chunks = Chunks()
    assert (list(chunks.items_from(0)), list(chunks.items_before(0)), chunks.delete(0, 0)) == ([], [], [])


def test_dissolve_removes_all_items_in_steps():
    chunks = Chunks(range(SIZE))
    assert (len(list(chunks.dissolve())) > 1, list(chunks)) == (True, [])


def test_a_sorted_sequence_does_not_contain_an_item_above_its_maximum():
    chunks = Chunks(range(SIZE))
    assert (chunks.discard(SIZE), chunks.index_of(SIZE), len(chunks)) == (False, SIZE, SIZE)


def test_an_item_can_be_inserted_at_the_end():
    chunks = Chunks("ab")
    chunks.insert(2, "c")
    assert list(chunks) == ["a", "b", "c"]
