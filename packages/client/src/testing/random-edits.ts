// Draws the edits that programs make to a value.
import { nextBelow, type Random } from '@quorate/base';
import { type Any, type ObjectShape, pick, type Shape } from './random-schemas.ts';

const listEdits = ['push', 'filter', 'reverse', 'edit an item', 'edit an item', 'map', 'replace an item'] as const;
const recordEdits = ['add a key', 'delete a key', 'rename a key', 'swap', 'edit an entry', 'edit an entry'] as const;

export class RandomEdits {
  /** The object that each copy was made from. */
  readonly originals = new Map<object, object>();
  /** The names of the drawn steps. */
  readonly steps: string[] = [];
  private readonly random: Random;
  private readonly create: (shape: Shape) => Any;

  /** @param create returns a new value, as a read would return it */
  constructor(random: Random, create: (shape: Shape) => Any) {
    this.random = random;
    this.create = create;
  }

  edit(shape: Shape, value: Any): Any {
    if (shape.kind === 'object') return this.editObject(shape, value);
    if (!('item' in shape)) return this.create(shape);
    return shape.kind === 'record' ? this.editRecord(shape.item, value) : this.editList(shape.item, value);
  }

  private step<Name extends string>(names: readonly Name[]): Name {
    const name = pick(this.random, names);
    this.steps.push(name);
    return name;
  }

  private editObject(shape: ObjectShape, object: Any, styles = ['assign', 'spread']): Any {
    const name = pick(this.random, ['id', 'a', 'a', 'b', 'b', ...(shape.form === 'union' ? ['type'] : [])]);
    const field = shape.fields[name];
    const value = field ? this.edit(field, object[name]) : pick(this.random, ['draft', 'post']);
    if (value === object[name] && styles.includes('assign')) return object;
    const isCopied = this.step(Object.isFrozen(object) ? ['spread'] : styles) === 'spread';
    const result = isCopied ? { ...object } : object;
    if (isCopied) this.originals.set(result, this.originals.get(object) ?? object);
    if (value === undefined) delete result[name];
    else result[name] = value;
    return result;
  }

  private editList(item: ObjectShape, list: Any[]): Any[] {
    const at = nextBelow(this.random, Math.max(1, list.length));
    const edit = this.step(list.length === 0 ? (['push'] as const) : listEdits);
    if (edit === 'map') return list.map((one) => this.editObject(item, one, ['spread']));
    const result = nextBelow(this.random, 2) === 0 ? list : [...list];
    if (edit === 'push') result.push(this.create(item));
    else if (edit === 'filter') result.splice(at, 1);
    else if (edit === 'reverse') result.reverse();
    else if (edit === 'replace an item') result[at] = this.create(item);
    else result[at] = this.editObject(item, result[at]);
    return result;
  }

  private editRecord(item: ObjectShape, record: Any): Any {
    const names = Object.keys(record);
    const edit = this.step(names.length === 0 ? (['add a key'] as const) : recordEdits);
    const [name = '', other = ''] = names.length === 0 ? [] : [pick(this.random, names), pick(this.random, names)];
    const result = nextBelow(this.random, 2) === 0 ? record : { ...record };
    const newName = `new${this.steps.length}`;
    if (edit === 'add a key') result[newName] = this.create(item);
    else if (edit === 'swap') [result[name], result[other]] = [result[other], result[name]];
    else if (edit === 'edit an entry') result[name] = this.editObject(item, result[name]);
    else {
      if (edit === 'rename a key') result[newName] = result[name];
      delete result[name];
    }
    return result;
  }
}
