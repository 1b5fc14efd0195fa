import { strictEqual } from 'node:assert';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { type EmbeddedMember, startQuorate } from 'quorate';
import { Client } from 'quorate/client';

@Module({
  providers: [
    { provide: 'member', useFactory: () => startQuorate({ dataDir: './data' }) },
    { provide: Client, useFactory: (member: EmbeddedMember) => member.client(), inject: ['member'] },
  ],
})
class Application {
  constructor(readonly client: Client) {}
}

void NestFactory.createApplicationContext(Application).then(async (context) => {
  const { client } = context.get(Application);
  await client.put('greeting', 'hello');
  strictEqual((await client.get('greeting'))?.value, 'hello');
  await context.get<EmbeddedMember>('member').stop();
  await context.close();
});
